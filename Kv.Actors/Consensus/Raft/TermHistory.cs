using System.Buffers.Binary;
using System.Collections.Immutable;

namespace Kv.Actors.Raft;

/// <summary>The start of a term: its first entry, and the number that the leader gave its election.</summary>
/// <remarks>
/// Two leaders of one term exist only where a member voted twice in it, because its disk forgot the first vote. Their logs then hold different entries
/// under the same index and term; the election number tells them apart.
/// </remarks>
/// <param name="FirstIndex">The term's first entry.</param>
/// <param name="Election">The leader's number; 0 for the entries that bootstrap a cluster.</param>
public readonly record struct TermStart(ulong Term, ulong FirstIndex, ulong Election);

/// <summary>The election that each entry of a log comes from: one <see cref="TermStart"/> for each term, in order. Immutable.</summary>
/// <remarks>
/// Two logs whose entries at one index come from the same election are identical up to that index.
/// <code>
///  entries    1 2 3 | 4 5 6 7 | 8 9          terms 1, 2 and 5
///  history    (1, 1, 0) (2, 4, a7…) (5, 8, 3c…)
///  At(6)      (2, 4, a7…)
/// </code>
/// </remarks>
public sealed class TermHistory : IEquatable<TermHistory>
{
    /// <summary>Limit of the terms remembered; older ones are unknown.</summary>
    public const int MaxTerms = 1000;

    private readonly ImmutableArray<TermStart> _starts;

    /// <summary>Creates a history of these terms, ascending by term and index.</summary>
    /// <exception cref="ArgumentException">They are not ascending.</exception>
    public TermHistory(ImmutableArray<TermStart> starts)
    {
        for (var i = 1; i < starts.Length; i++)
        {
            if (starts[i].Term <= starts[i - 1].Term || starts[i].FirstIndex <= starts[i - 1].FirstIndex)
            {
                throw new ArgumentException($"the term history is out of order: {starts[i - 1]} before {starts[i]}");
            }
        }

        _starts = starts.Length > MaxTerms ? starts[^MaxTerms..] : starts;
    }

    /// <summary>The history without terms, which is that of a new cluster's bootstrap entries.</summary>
    public static TermHistory Empty { get; } = new([]);

    /// <summary>The terms, ascending.</summary>
    public ImmutableArray<TermStart> Starts => _starts;

    /// <summary>Computes the number of an election, which no other member, incarnation or term has.</summary>
    /// <param name="member">The leader.</param>
    /// <param name="incarnation">The member's incarnation, which differs from start to start.</param>
    /// <param name="term">The term it won.</param>
    public static ulong NumberOf(ulong member, ulong incarnation, ulong term)
    {
        var mixed = Mix(Mix(Mix(member) ^ incarnation) ^ term);
        return mixed == 0 ? 1 : mixed;
    }

    /// <summary>Encodes an election's number as the data of a term's first entry: 8 bytes, little-endian.</summary>
    public static byte[] ToData(ulong election)
    {
        var data = new byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(data, election);
        return data;
    }

    /// <summary>Returns the start of a term from its first entry.</summary>
    /// <param name="entry">An entry of type <see cref="EntryType.TermStart"/>; data that is not a number counts as 0.</param>
    public static TermStart From(Entry entry) => new(
        entry.Term, entry.Index, BinaryPrimitives.TryReadUInt64LittleEndian(entry.Data.Span, out var election) ? election : 0);

    /// <summary>Adds a term and returns the new history; it replaces the terms that it contradicts.</summary>
    public TermHistory With(TermStart start) => new(Before(start.FirstIndex)._starts.RemoveAll(known => known.Term >= start.Term).Add(start));

    /// <summary>Returns the history without terms that begin at or after an index.</summary>
    public TermHistory Before(ulong index)
    {
        var count = _starts.Length;
        while (count > 0 && _starts[count - 1].FirstIndex >= index)
        {
            count--;
        }

        return count == _starts.Length ? this : new TermHistory(_starts[..count]);
    }

    /// <summary>Finds the term that an entry belongs to; null if it is too old to be remembered. O(terms since).</summary>
    public TermStart? At(ulong index)
    {
        for (var i = _starts.Length - 1; i >= 0; i--)
        {
            if (_starts[i].FirstIndex <= index)
            {
                return _starts[i];
            }
        }

        // A history that was full, and so has dropped its oldest terms, may have lost some at its end since, but never half of them.
        return _starts.Length < MaxTerms / 2 ? default(TermStart) : null;
    }

    /// <summary>Returns the number of the election that an entry comes from; 0 for bootstrap entries and those too old to be remembered.</summary>
    public ulong ElectionAt(ulong index) => At(index)?.Election ?? 0;

    /// <summary>
    /// Whether two logs can have the same entry at an index, and so the same entries up to it. Terms that one of them does not
    /// remember count as equal.
    /// </summary>
    public bool AgreesWith(TermHistory other, ulong index)
    {
        ArgumentNullException.ThrowIfNull(other);
        return At(index) is not { } own || other.At(index) is not { } theirs || (own.Term, own.Election) == (theirs.Term, theirs.Election);
    }

    /// <summary>Finds the first index at which two logs have entries from different elections. <paramref name="last"/> is an index at which they do.</summary>
    public ulong FirstDifference(TermHistory other, ulong last)
    {
        ArgumentNullException.ThrowIfNull(other);
        return _starts.Concat(other._starts).Select(static start => start.FirstIndex)
            .Where(index => index < last && !AgreesWith(other, index)).Append(last).Min();
    }

    /// <inheritdoc/>
    public bool Equals(TermHistory? other) => other is not null && _starts.AsSpan().SequenceEqual(other._starts.AsSpan());

    /// <inheritdoc/>
    public override bool Equals(object? obj) => Equals(obj as TermHistory);

    /// <inheritdoc/>
    public override int GetHashCode() => _starts.IsEmpty ? 0 : HashCode.Combine(_starts.Length, _starts[^1]);

    /// <summary>Formats the last terms: <c>5 from 8 (3c…)</c>.</summary>
    public override string ToString() =>
        string.Join(", ", _starts.TakeLast(3).Select(static start => $"{start.Term} from {start.FirstIndex} ({start.Election:x})"));

    /// <summary>Distributes a number over 64 bits; the last step of SplitMix64.</summary>
    private static ulong Mix(ulong number)
    {
        number += 0x9E3779B97F4A7C15;
        number = (number ^ (number >> 30)) * 0xBF58476D1CE4E5B9;
        number = (number ^ (number >> 27)) * 0x94D049BB133111EB;
        return number ^ (number >> 31);
    }
}
