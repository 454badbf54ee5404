using Kv.Actors.Model;

namespace Kv.Actors.Extensions;

/// <summary>
/// A key with its value, as of one revision. <c>default</c>, as <c>FirstOrDefault()</c> returns it for an empty range, has an empty
/// key and <see cref="Version"/> 0.
/// </summary>
/// <remarks>Extensions use this type; programs outside the server use <c>Kv.Client.KvEntry</c>.</remarks>
/// <example><code>
/// if (kv.State.Get("config/color") is { } color)
/// {
///     Console.WriteLine($"{color.Key} is {color.Value}, put {color.Version} times since revision {color.CreateRevision}, with lease {color.Lease}");
///     await kv.CommitAsync(new KvTxn().IfUnchanged(color.Key, color.ModRevision).Put(color.Key, "red"));
/// }
/// </code></example>
public readonly struct KvEntry
{
    private static readonly KeyVersion _none = KeyVersion.Tombstone([], default);
    private readonly KeyVersion? _found;

    internal KvEntry(KeyVersion version) => _found = version;

    /// <summary>The key.</summary>
    public KvBytes Key => new(Record.Key);

    /// <summary>The value.</summary>
    public KvBytes Value => new(Record.ReadValue());

    /// <summary>Revision of the last change of the key.</summary>
    public long ModRevision => Record.ModRevision;

    /// <summary>Revision at which the key was created.</summary>
    public long CreateRevision => Record.CreateRevision;

    /// <summary>Number of puts since the key was created, from 1.</summary>
    public long Version => Record.Version;

    /// <summary>The lease that the key belongs to, if any.</summary>
    public LeaseId Lease => Record.Lease;

    private KeyVersion Record => _found ?? _none;

    /// <summary>Key and value as text, for logs.</summary>
    public override string ToString() => $"{Key} = {Value}";
}
