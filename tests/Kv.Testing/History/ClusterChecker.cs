namespace Kv.Testing.History;

/// <summary>A member's keys and hash, read from its local state after the run.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record MemberState(string Member, long Revision, IReadOnlyList<KeyRecord> Keys, long HashRevision, long CompactRevision, uint Hash);

/// <summary>Checks after a run that no acknowledged write is lost and all members have the same data.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class ClusterChecker
{
    /// <summary>Name of the rule that each member ends with the final state of the write order.</summary>
    public const string StateRule = "member state";

    /// <summary>Checks that each acknowledged write matches the changes of its revision.</summary>
    public static IReadOnlyList<Violation> AcknowledgedWrites(IReadOnlyList<Operation> history, WriteOrder writes) =>
    [
        .. history.Where(o =>
            o is { Fate: Fate.Answered, Answer: { Changed: true, Revision: > 0 } answer } && !writes.At(answer.Revision).Any(c => ReferenceEquals(c.By, o)))
            .Take(5).Select(o =>
                new Violation("acknowledged write lost", $"{o}\n  but revision {o.Answer!.Revision} did {string.Join(", ", writes.At(o.Answer.Revision))}")),
    ];

    /// <summary>Checks that each member has the final state of the write order, and that all members have the same hash.</summary>
    public static IReadOnlyList<Violation> Members(IReadOnlyList<MemberState> members, WriteOrder writes)
    {
        var found = new List<Violation>();
        foreach (var member in members)
        {
            if (member.Revision != writes.Last)
            {
                found.Add(new Violation(StateRule, $"{member.Member} is at revision {member.Revision}, the history ends at {writes.Last}"));
                continue;
            }

            var difference = member.Keys.Except(writes.Final.Keys.Values).Select(static k => $"has {k}")
                .Concat(writes.Final.Keys.Values.Except(member.Keys).Select(static k => $"lacks {k}")).Take(5).ToArray();
            if (difference.Length > 0)
            {
                found.Add(new Violation(StateRule, $"{member.Member} at revision {member.Revision} {string.Join(", ", difference)}"));
            }
        }

        foreach (var same in members.GroupBy(static m => (m.HashRevision, m.CompactRevision)))
        {
            if (same.Select(static m => m.Hash).Distinct().Count() > 1)
            {
                found.Add(
                    new Violation(
                        "member hash", $"at revision {same.Key.HashRevision}: {string.Join(", ", same.Select(static m => $"{m.Member} {m.Hash:x8}"))}"));
            }
        }

        if (members.Select(static m => (m.HashRevision, m.CompactRevision)).Distinct().Count() > 1)
        {
            found.Add(new Violation("member hash", "members were hashed at different revisions: "
                + string.Join(", ", members.Select(static m => $"{m.Member} {m.HashRevision} (compacted {m.CompactRevision})"))));
        }

        return found;
    }
}
