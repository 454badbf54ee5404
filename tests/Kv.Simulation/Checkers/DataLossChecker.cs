namespace Kv.Simulation.Checkers;

/// <summary>Tracks which disks have lost which committed entries, and decides whether an entry may be permanently lost.</summary>
/// <remarks>
/// The harness causes the accidents, so it knows what each destroyed. A committed entry may be missing only if a majority of voters lost it. A member
/// that has not recovered its lost data counts as having lost later entries too, because it cannot tell them apart.
/// </remarks>
internal sealed class DataLossChecker
{
    private const ulong AllEntries = ulong.MaxValue - 1;

    private readonly SortedDictionary<ulong, ulong> _kept = [];

    /// <summary>Records that a member's disk lost everything after an entry.</summary>
    /// <param name="member">Its id.</param>
    /// <param name="kept">Index of the last committed entry that is left; 0 for none.</param>
    public void Forgot(ulong member, ulong kept) => _kept[member] = _kept.TryGetValue(member, out var before) ? Math.Min(kept, before) : kept;

    /// <summary>Records how far a member with lost data has recovered, from its disk or from other members.</summary>
    /// <param name="member">Its id.</param>
    /// <param name="kept">Index of the last committed entry that it has on disk.</param>
    public void IsBack(ulong member, ulong kept)
    {
        if (_kept.TryGetValue(member, out var before) && before != AllEntries)
        {
            _kept[member] = kept;
        }
    }

    /// <summary>Records that a member's disk has all committed entries again. The member may still be in a term in which it has forgotten its vote.</summary>
    public void HasAllEntries(ulong member)
    {
        if (_kept.ContainsKey(member))
        {
            _kept[member] = AllEntries;
        }
    }

    /// <summary>Records that a member has all committed entries again, and cannot vote twice in a term.</summary>
    public void IsWhole(ulong member) => _kept.Remove(member);

    /// <summary>Whether a member has not yet recovered the data that its disk lost.</summary>
    public bool HasForgotten(ulong member) => _kept.ContainsKey(member);

    /// <summary>Whether a majority of voters has forgotten votes, so that a term may have had two leaders.</summary>
    public bool MayHaveVotedTwice(IEnumerable<ulong> voters) => MayBeGone(ulong.MaxValue, voters);

    /// <summary>Whether a majority of voters lost the entry at an index.</summary>
    public bool MayBeGone(ulong index, IEnumerable<ulong> voters)
    {
        var (all, lost) = (0, 0);
        foreach (var voter in voters)
        {
            all++;
            if (_kept.TryGetValue(voter, out var kept) && kept < index)
            {
                lost++;
            }
        }

        return lost * 2 > all;
    }
}
