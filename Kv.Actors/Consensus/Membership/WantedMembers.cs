using System.Globalization;

namespace Kv.Actors.Membership;

/// <summary>The members that a cluster should have: a number of arbitrary members, or the named pods of a StatefulSet.</summary>
/// <remarks><code>
///  3                      any three members
///  3, prefix kvactors-    kvactors-0, kvactors-1, kvactors-2; members with other names are left to the operator
///  0                      the members are all stopped, and none of them leaves
/// </code></remarks>
/// <param name="Count">Their number.</param>
public sealed record WantedMembers(int Count)
{
    /// <summary>The name prefix, which an ordinal number follows; empty if any name is allowed.</summary>
    public string Prefix { get; init; } = "";

    /// <summary>The lowest ordinal number.</summary>
    public int First { get; init; }

    /// <summary>Number of pods that exist, including terminating ones.</summary>
    public int Pods { get; init; }

    /// <summary>Whether names determine which members stay.</summary>
    public bool HasNames => Prefix.Length > 0;

    /// <summary>Whether a member of this name is wanted.</summary>
    public bool Includes(string name) => !HasNames || (OrdinalOf(name) is { } ordinal && !IsBeyond(ordinal));

    /// <summary>Whether a name belongs to a pod that the StatefulSet no longer has.</summary>
    public bool IsSurplus(string name) => HasNames && OrdinalOf(name) is { } ordinal && IsBeyond(ordinal);

    /// <summary>The names of the wanted pods.</summary>
    internal IEnumerable<string> Names() => Enumerable.Range(First, Count).Select(ordinal => string.Create(CultureInfo.InvariantCulture, $"{Prefix}{ordinal}"));

    /// <summary>The name of a member. A member that has not started yet is named after its host, as pods are.</summary>
    public static string NameOf(ClusterMember member)
    {
        ArgumentNullException.ThrowIfNull(member);
        return member.Name.Length > 0 || member.PeerUrls.IsDefaultOrEmpty || !Uri.TryCreate(member.PeerUrls[0], UriKind.Absolute, out var url)
            ? member.Name
            : url.Host.Split('.')[0];
    }

    private bool IsBeyond(int ordinal) => Count > 0 && (ordinal < First || ordinal - First >= Count);

    private int? OrdinalOf(string name) =>
        name.StartsWith(Prefix, StringComparison.Ordinal)
            && int.TryParse(name.AsSpan(Prefix.Length), NumberStyles.None, CultureInfo.InvariantCulture, out var ordinal) ? ordinal : null;
}
