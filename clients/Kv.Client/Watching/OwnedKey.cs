using Kv.Client.Connections;

namespace Kv.Client.Watching;

/// <summary>Watches the key by which a process holds a lock, a leadership or a membership.</summary>
internal static class OwnedKey
{
    /// <summary>Most locks are released sooner than this, and then cost no watch.</summary>
    private static readonly TimeSpan _firstCheck = TimeSpan.FromMilliseconds(100);

    private static readonly TimeSpan _retryInterval = TimeSpan.FromSeconds(1);
    private static readonly KvWatchOptions _options = new() { IncludeExisting = true };

    /// <summary>Waits until the key is deleted, or belongs to another holder. It also returns when it is cancelled.</summary>
    public static async Task WaitUntilGoneAsync(KvConnection connection, KvBytes key, Func<KvEntry, bool> isOwn, CancellationToken cancellationToken)
    {
        await Task.Delay(_firstCheck, connection.Clock, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        while (!cancellationToken.IsCancellationRequested)
        {
            try
            {
                await foreach (var batch in new Watcher(connection, key, _options).RunAsync(cancellationToken).ConfigureAwait(false))
                {
                    var isKept = batch.Count > 0 && batch.All(change => change.Kind == KvEventKind.Put && isOwn(change.Entry));
                    if (!isKept)
                    {
                        return;
                    }
                }
            }
            catch (KvException)
            {
                // Every attempt reads the key first, so it is polled while the server refuses the watch.
                await Task.Delay(_retryInterval, connection.Clock, cancellationToken).ConfigureAwait(false);
            }
        }
    }
}
