using Kv.Actors.Watch;
using WatchRequest = Kv.Actors.Protos.Etcdserverpb.WatchRequest;

namespace Kv.Gateway.Services;

/// <summary>Detects that a stream has lost its last watcher because a permission was revoked. Thread-safe.</summary>
/// <remarks>etcd does not cancel a watcher for that reason, so clients such as Patroni ignore the response. They notice only the end of the stream.</remarks>
internal sealed class RemainingWatchers
{
    private readonly Lock _gate = new();
    private TaskCompletionSource? _denied;
    private int _count;
    private bool _isLastDenied;

    /// <summary>Counts a request before the stream gets it.</summary>
    public void Note(WatchRequest request)
    {
        if (request.CreateRequest is not null)
        {
            using var locked = _gate.EnterScope();
            _count++;
            _isLastDenied = false;
        }
    }

    /// <summary>Counts a response that has been written.</summary>
    public void Note(in WatchResponse response)
    {
        if (!response.IsCanceled)
        {
            return;
        }

        using var locked = _gate.EnterScope();
        _count--;
        _isLastDenied = _count == 0 && response is { Kind: WatchResponseKind.Canceled, CancelReason.Length: > 0 };
        if (_isLastDenied)
        {
            _denied?.TrySetResult();
        }
    }

    /// <summary>Call it once, after the client's last request.</summary>
    public Task WhenLastIsDenied()
    {
        using var locked = _gate.EnterScope();
        _denied = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        return _isLastDenied ? Task.CompletedTask : _denied.Task;
    }
}
