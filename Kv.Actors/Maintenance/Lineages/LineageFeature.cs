using Kv.Actors.Messaging;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.Requests;

namespace Kv.Actors.Lineages;

/// <summary>Gives the cluster's lineage its id: a new lineage before the first member is published, and data of an earlier release later.</summary>
internal sealed class LineageFeature(RunningCore node) : NodeFeature
{
    private readonly LineageAgreement _agreement = new(node.Setup, node.Logger(nameof(LineageAgreement)));
    private int _isUpdating;

    /// <summary>Agrees on the id of a pending lineage.</summary>
    public override async Task<KvError> BeforePublishAsync()
    {
        if (!node.Setup.Member.Status.Lineage.IsPending)
        {
            return KvError.None;
        }

        try
        {
            // This proposal waits for a leader. Once it is applied, the state shows whether another member has already proposed an id.
            var error = await MemberPublisher.PublishVersionAsync(node.Setup).ConfigureAwait(false);
            return error != KvError.None ? error : await _agreement.AdvanceAsync().ConfigureAwait(false);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            node.Setup.Ended.TrySetResult(new NodeExitReason($"the member's identity could not be written: {failure.Message}"));
            return KvError.Stopped;
        }
    }

    /// <inheritdoc/>
    public override void AfterPublish()
    {
        var agreement = _agreement;
        if (!agreement.IsDone && Interlocked.Exchange(ref _isUpdating, 1) == 0)
        {
            node.TopLevel.Start(ActorProps.Of(() => new LineageUpdateActor(agreement)), "lineage-update");
        }
    }
}
