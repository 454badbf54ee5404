using System.Collections.Immutable;
using Kv.Actors.ZooKeeperTree.Wire;

namespace Kv.Actors.ZooKeeperTree;

/// <summary>The names of the ACL schemes.</summary>
internal static class Schemes
{
    public const string World = "world", Auth = "auth", Digest = "digest", Ip = "ip", X509 = "x509", Sasl = "sasl";

    /// <summary>Passes every check. It cannot be named in an ACL.</summary>
    public const string Super = "super";
}

/// <summary>An id in a scheme, such as <c>ip</c> and <c>10.0.0.7</c>.</summary>
internal readonly record struct Identity(string Scheme, string Id)
{
    /// <summary>Whether the scheme <c>auth</c> in an ACL stands for this id.</summary>
    public bool IsAuthenticated => Scheme is Schemes.Digest or Schemes.X509 or Schemes.Sasl;

    /// <summary>The id without the hash of a password.</summary>
    public string User => Scheme == Schemes.Digest ? Id.Split(':')[0] : Id;
}

/// <summary>The ids that a connection has proved. Immutable.</summary>
internal sealed class Identities
{
    /// <summary>Limit of the encoded size, because every log entry of the connection contains the ids.</summary>
    public const int MaxBytes = 8 * 1024;

    private Identities(ImmutableArray<Identity> all) => (All, IsSuper) = (all, all.Any(static identity => identity.Scheme == Schemes.Super));

    private HashSet<Identity> Set => field ??= [.. All];

    private byte[] Address => field ??= AddressRange.Parse(All.FirstOrDefault(static identity => identity.Scheme == Schemes.Ip).Id ?? "")?.Address ?? [];

    public static Identities None { get; } = new([]);

    /// <summary>The ids in the order in which they were added.</summary>
    public ImmutableArray<Identity> All { get; }

    public bool IsSuper { get; }

    public static Identities Read(ref JuteReader reader)
    {
        var all = ImmutableArray.CreateBuilder<Identity>();
        for (var count = reader.ReadInt(); count > 0; count--)
        {
            all.Add(new Identity(reader.ReadString(), reader.ReadString()));
        }

        return new Identities(all.ToImmutable());
    }

    /// <summary>Whether the id of an ACL entry covers one of these ids. Its cost does not depend on their number.</summary>
    public bool Match(string scheme, string id) =>
        scheme == Schemes.World || (scheme == Schemes.Ip ? AddressRange.Parse(id)?.Contains(Address) == true : Set.Contains(new Identity(scheme, id)));

    /// <summary>Adds an id unless it is present; null if the result would exceed <see cref="MaxBytes"/>.</summary>
    public Identities? With(Identity identity)
    {
        var (added, encoded) = (All.Contains(identity) ? this : new Identities(All.Add(identity)), new JuteWriter());
        added.WriteTo(encoded);
        return encoded.Length <= MaxBytes ? added : null;
    }

    public void WriteTo(JuteWriter writer)
    {
        writer.WriteInt(All.Length);
        foreach (var (scheme, id) in All)
        {
            writer.WriteString(scheme);
            writer.WriteString(id);
        }
    }
}
