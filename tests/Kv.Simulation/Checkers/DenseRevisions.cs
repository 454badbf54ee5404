using Kv.Actors.Model;
using Kv.Testing.History;

namespace Kv.Simulation.Checkers;

/// <summary>Renumbers the revisions of a store that has skipped some. The model of the store counts them one by one.</summary>
/// <remarks>A skipped revision becomes one that the model never reaches, so an answer or a true condition with it is a violation.</remarks>
/// <param name="jumps">The store's jumps.</param>
internal sealed class DenseRevisions(IReadOnlyList<RevisionJump> jumps)
{
    private const long Unreached = long.MaxValue / 2;

    public long Of(long revision) => jumps.Any(jump => revision > jump.From && revision < jump.To)
        ? Unreached
        : revision - jumps.Where(jump => jump.To <= revision).Sum(static jump => jump.To - jump.From);

    public KeyRecord Of(KeyRecord key) => key with { CreateRevision = Of(key.CreateRevision), ModRevision = Of(key.ModRevision) };

    public MemberState Of(MemberState member) => member with { Revision = Of(member.Revision), Keys = [.. member.Keys.Select(Of)] };

    public Operation Of(Operation operation) =>
        operation with { Request = Of(operation.Request), Answer = operation.Answer is { } answer ? Of(answer) : null };

    private KvRequest Of(KvRequest request) => request switch
    {
        KvRequest.Range range => range with { Revision = Of(range.Revision) },
        KvRequest.Txn txn => new KvRequest.Txn([.. txn.Compares.Select(Of)], [.. txn.Then.Select(Of)], [.. txn.Else.Select(Of)]),
        _ => request,
    };

    private KvCompare Of(KvCompare compare) => compare.Of is CompareOf.Create or CompareOf.Mod ? compare with { Number = Of(compare.Number) } : compare;

    private KvAnswer Of(KvAnswer answer)
    {
        var renumbered = answer switch
        {
            KvAnswer.Range range => range with { Kvs = [.. range.Kvs.Select(Of)] },
            KvAnswer.Put { Previous: { } previous } put => put with { Previous = Of(previous) },
            KvAnswer.Delete delete => delete with { Previous = [.. delete.Previous.Select(Of)] },
            KvAnswer.Txn txn => txn with { Answers = [.. txn.Answers.Select(Of)] },
            _ => answer,
        };
        return renumbered with { Revision = Of(answer.Revision) };
    }
}
