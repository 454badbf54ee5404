using System.Globalization;

namespace Kv.Simulation.Recovery;

/// <summary>A write that takes effect only directly after its parent. All writes of a run form a tree, and a member's data is one path in it.</summary>
/// <remarks>
/// The tree tells histories apart without asking the product: two members have different histories if neither path contains the other.
/// <code>
///  empty ── 1 ── 2 ── 3 ── 5      the first cluster
///    │           └─── 6 ── 8      restored from a backup that ends with write 2
///    └───── 4 ── 7                bootstrapped on an empty volume
/// </code>
/// </remarks>
/// <param name="number">Its number in the run, from 1; 0 for the root, which stands for an empty store.</param>
/// <param name="parent">The write before it; null for the root.</param>
/// <param name="machine">Number of the machine that received it.</param>
/// <param name="receivedAt">When that machine received it, in ticks of the timeline.</param>
internal sealed class ChainedWrite(int number, ChainedWrite? parent, int machine, long receivedAt)
{
    /// <summary>Prefix of the key that each write creates.</summary>
    public const string KeyPrefix = "write#";

    /// <summary>Number of digits after the prefix.</summary>
    public const int Digits = 5;

    public int Number => number;

    public ChainedWrite? Parent => parent;

    public int Machine => machine;

    public long ReceivedAt => receivedAt;

    /// <summary>Number of writes on the path that ends with this one.</summary>
    public int Depth { get; } = parent is null ? 0 : parent.Depth + 1;

    /// <summary>The key that it creates. Files that hold the write contain these bytes.</summary>
    public string Key => KeyPrefix + number.ToString(CultureInfo.InvariantCulture).PadLeft(Digits, '0');

    /// <summary>Whether a store that ends with this write contains the other one.</summary>
    public bool Includes(ChainedWrite other)
    {
        var write = this;
        while (write.Depth > other.Depth)
        {
            write = write.Parent!;
        }

        return write == other;
    }

    /// <summary>Whether each of the two paths has a write that the other lacks.</summary>
    public bool DivergesFrom(ChainedWrite other) => !Includes(other) && !other.Includes(this);

    public override string ToString() => parent is null
        ? "the empty store"
        : string.Create(CultureInfo.InvariantCulture, $"write {number} (through n{machine} at {receivedAt / 1e7:F3} s)");
}
