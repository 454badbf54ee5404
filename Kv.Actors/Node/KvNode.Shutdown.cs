using Kv.Actors.Bootstrap;
using Kv.Actors.Model;

namespace Kv.Actors.Node;

/// <content>The order in which a member stops.</content>
public sealed partial class KvNode
{
    /// <summary>Leaves the cluster if it shall have fewer members, hands leadership over, stops every part and waits; callers that still wait get <see cref="KvError.Stopped"/>.</summary>
    public async ValueTask DisposeAsync()
    {
        LeaveRelease();                                        // on the caller's thread: what ends last comes from the pool, and a simulation could not repeat it
        if (_removal is not null && !Ended.IsCompleted)
        {
            await _removal.LeaveAsync().ConfigureAwait(false);
        }

        if (_akka is not null)
        {
            await _akka.StopAsync().ConfigureAwait(false);
        }

        var haveEnded = await _extensions.StopAsync(isLast: false).ConfigureAwait(false);               // first: their last writes count
        if (!Ended.IsCompleted)
        {
            await TransferLeadershipOnShutdownAsync().ConfigureAwait(false);
        }

        Refuse();
        haveEnded = haveEnded || await _extensions.StopAsync(isLast: true).ConfigureAwait(false);       // whoever waited for an answer has it
        if (_isSystemOwn && haveEnded)
        {
            await System.Terminate().ConfigureAwait(false);
        }
        else
        {
            await _topLevel.StopAsync(leftBehind: haveEnded ? null : _extensions.Supervisor).ConfigureAwait(false);
            _ = _isSystemOwn ? System.Terminate() : Task.CompletedTask;             // not waited for: an extension that is left behind holds it up
        }

        if (_setup.Transport is IAsyncDisposable transport)
        {
            await transport.DisposeAsync().ConfigureAwait(false);
        }

        await _setup.IncarnationFile.DrainAsync(_setup.Shared.Clock).ConfigureAwait(false);        // before the next process may have the directory
        _setup.IncarnationFile.Dispose();
        _directory.Dispose();
    }

    /// <summary>Leaves word for an older program that may be started here next.</summary>
    private void LeaveRelease()
    {
        try
        {
            ReleaseFile.Write(_setup.Host.Disk, _directory.Root, PublishedState.Current.DataVersion);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return;                                            // a full disk, perhaps the reason for this stop: the log itself stops an older program then
        }
    }

    /// <summary>Fails all waiting callers and refuses new ones, as stopped.</summary>
    private void Refuse()
    {
        _setup.Proposer.Close();
        _stopping.Cancel();
    }
}
