using Kv.Actors.Auth;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.State;
using Kv.Actors.Watch;

namespace Kv.Actors.Replication;

/// <summary>Decides what to send the watch hub: each batch, a replacement history, or a command to wait while a takeover copy is incomplete.</summary>
/// <param name="tell">Sends a command to the hub.</param>
internal sealed class WatchHubFeed(Action<WatchHubCommand> tell)
{
    private HubState _hub = HubState.Open;
    private MvccRoot? _root;                                   // the last root sent to the open hub
    private AuthState _auth = AuthState.Empty;
    private ulong _copy;                                       // the number of the takeover's copy; each copy has its own history

    private enum HubState
    {
        /// <summary>It serves watchers from the history that it was given.</summary>
        Open,

        /// <summary>It waits for a history.</summary>
        Closed,
    }

    /// <summary>A batch was applied.</summary>
    /// <param name="root">The state after it.</param>
    /// <param name="fresh">Every change of a key in it.</param>
    public void Published(StoreRoot root, IReadOnlyList<KeyVersion> fresh)
    {
        if (root.Takeover.Phase == TakeoverPhase.Copying)
        {
            if (_hub != HubState.Closed)
            {
                Close();
            }

            return;
        }

        if (_hub == HubState.Closed || root.Takeover.Copy != _copy)
        {
            Replaced(root);
            return;
        }

        if (!ReferenceEquals(root.Kv, _root) || root.Auth != _auth)
        {
            (_root, _auth) = (root.Kv, root.Auth);
            tell(new WatchHubCommand.Applied(new WatchHistory(root.Kv, root.Auth), fresh));
        }
    }

    /// <summary>The whole state was replaced.</summary>
    public void Replaced(StoreRoot root)
    {
        if (root.Takeover.Phase == TakeoverPhase.Copying)
        {
            Close();
            return;
        }

        (_hub, _root, _auth, _copy) = (HubState.Open, root.Kv, root.Auth, root.Takeover.Copy);
        tell(new WatchHubCommand.Replaced(new WatchHistory(root.Kv, root.Auth)));
    }

    /// <summary>The state was freed for a snapshot. Streams end, because they keep parts of it.</summary>
    public void Released(StoreRoot root)
    {
        Close();
        tell(new WatchHubCommand.Replaced(new WatchHistory(root.Kv, root.Auth)) { StaysClosed = true });
    }

    private void Close()
    {
        (_hub, _root) = (HubState.Closed, null);
        tell(new WatchHubCommand.Closed());
    }
}
