using System.Text;

namespace Kv.Actors.Consumers;

/// <summary>The keys of one consumer.</summary>
/// <remarks><code>
///  kv-consumers/NAME/position   a <see cref="ConsumerPosition"/>    missing: the consumer is new
///  kv-consumers/NAME/owner      the instance that runs it           with that instance's lease
///  kv-consumers/NAME/quiet      a <see cref="QuietRevisions"/>      written by a member before a compaction
/// </code></remarks>
internal sealed class ConsumerKeys
{
    private const int MaxNameBytes = 128;

    /// <exception cref="ArgumentException">The name cannot be part of a key.</exception>
    public ConsumerKeys(string name)
    {
        ArgumentNullException.ThrowIfNull(name);
        if (!IsValid(name))
        {
            throw new ArgumentException($"A consumer's name must have 1 to {MaxNameBytes} bytes, without '/' and control characters.", nameof(name));
        }

        Name = name;
        Position = KeyOf("position");
        Owner = KeyOf("owner");
        Quiet = KeyOf("quiet");
    }

    /// <summary>No consumer gets the changes of these keys, because its own position would keep it busy forever.</summary>
    public static ReadOnlySpan<byte> Prefix => "kv-consumers/"u8;

    public string Name { get; }

    public byte[] Position { get; }

    public byte[] Owner { get; }

    public byte[] Quiet { get; }

    /// <summary>Returns the consumer whose position has this key; null for any other key.</summary>
    public static ConsumerKeys? OfPosition(ReadOnlySpan<byte> key) =>
        key.StartsWith(Prefix) && Encoding.UTF8.GetString(key[Prefix.Length..]).Split('/') is [var name, "position"] && IsValid(name)
            ? new ConsumerKeys(name)
            : null;

    private static bool IsValid(string name) =>
        Encoding.UTF8.GetByteCount(name) is > 0 and <= MaxNameBytes && !name.EnumerateRunes().Any(IsForbidden);

    private static bool IsForbidden(Rune letter) => letter.Value == '/' || Rune.IsControl(letter) || letter == Rune.ReplacementChar;

    private byte[] KeyOf(string part) => [.. Prefix, .. Encoding.UTF8.GetBytes($"{Name}/{part}")];
}
