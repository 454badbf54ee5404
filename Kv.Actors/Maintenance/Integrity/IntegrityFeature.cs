using Kv.Actors.Messaging;
using Kv.Actors.Model;
using Kv.Actors.Requests;
using Kv.Actors.State;

namespace Kv.Actors.Integrity;

/// <summary>Compares the members' data by hashes (<c>kv.corruption</c>), and answers the other members' requests for hashes.</summary>
internal sealed class IntegrityFeature(RunningCore node) : NodeFeature
{
    /// <summary>Computes this member's hashes and asks for those of the others.</summary>
    public MemberHashes Hashes { get; } = new(node.Actors.Peers, node.Setup.Member, node.Setup.Shared.Executor);

    /// <inheritdoc/>
    public override void Start()
    {
        var (setup, checks, hashes, reads) = (node.Setup, node.Setup.Settings.Corruption, Hashes, node.Reads);
        hashes.ServeTo(setup.Handlers);
        if (checks.KeysPerSecond > 0 || checks.KeysInterval > TimeSpan.Zero || checks.ComparesCompactions)
        {
            node.TopLevel.Start(ActorProps.Of(() => new CorruptionCheckActor(checks, hashes, reads, setup)), "corruption-check");
        }
    }

    /// <summary>Runs the check of <c>kv.corruption.initial-check</c>.</summary>
    /// <returns>etcd's message if this member's data differs from another member's; null if it does not, or if the check is turned off.</returns>
    public async Task<string?> FindInconsistencyAsync()
    {
        if (!node.Setup.Settings.Corruption.AtStart)
        {
            return null;
        }

        var (_, own) = await Hashes.TakeAsync(0).ConfigureAwait(false);
        var others = await Hashes.AskAsync(own.Hash.HashRevision).ConfigureAwait(false);
        var answered = others.Where(static other => other.Error == KvError.None).Select(static other => other.Hash);
        return CorruptionChecker.FindConflicts(own.Hash, answered).Any() ? $"{node.Setup.Member.Status.Self} found data inconsistency with peers" : null;
    }
}
