namespace Kv.Actors.Raft;

/// <summary>The result of the votes so far.</summary>
public enum VoteResult : byte
{
    /// <summary>The result is still open.</summary>
    Pending,

    /// <summary>A quorum refused, or can no longer agree.</summary>
    Lost,

    /// <summary>A quorum agreed.</summary>
    Won,
}

/// <summary>Majorities of one or of two sets of voters.</summary>
public static class Quorum
{
    /// <summary>Returns the size of a majority of <paramref name="count"/> voters.</summary>
    public static int Size(int count) => (count / 2) + 1;

    /// <summary>Returns the highest value that a majority has reached. Returns <see cref="ulong.MaxValue"/> if there are no voters.</summary>
    /// <param name="values">One for each voter. They are sorted in place by insertion sort, which is O(n²) but fast for a few voters.</param>
    /// <remarks>Example: 5 7 2 → 5, since two of the three are at 5 or above.</remarks>
    public static ulong Reached(Span<ulong> values)
    {
        if (values.IsEmpty)
        {
            return ulong.MaxValue;
        }

        for (var i = 1; i < values.Length; i++)
        {
            var value = values[i];
            var j = i - 1;
            for (; j >= 0 && values[j] < value; j--)
            {
                values[j + 1] = values[j];
            }

            values[j + 1] = value;
        }

        return values[Size(values.Length) - 1];
    }

    /// <summary>Returns the result among <paramref name="voters"/> voters. An empty set of voters agrees.</summary>
    public static VoteResult Count(int voters, int yes, int no)
    {
        if (voters == 0 || yes >= Size(voters))
        {
            return VoteResult.Won;
        }

        return voters - no < Size(voters) ? VoteResult.Lost : VoteResult.Pending;
    }

    /// <summary>Returns the result of a joint configuration: won if both halves are won, lost if either is lost.</summary>
    public static VoteResult Joint(VoteResult incoming, VoteResult outgoing) => (incoming, outgoing) switch
    {
        (VoteResult.Lost, _) or (_, VoteResult.Lost) => VoteResult.Lost,
        (VoteResult.Won, VoteResult.Won) => VoteResult.Won,
        _ => VoteResult.Pending,
    };
}
