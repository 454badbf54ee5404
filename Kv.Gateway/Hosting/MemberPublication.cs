using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Gateway.Config;
using Kv.Gateway.Grpc;
using Kv.Gateway.Logging;

namespace Kv.Gateway.Hosting;

/// <summary>Publishes a member to its cluster, for which a majority has to be there, and says from when on clients are served.</summary>
/// <remarks><code>
///  published                            clients are served, all calls work
///  no leader for the ready timeout      clients are served as well, as in etcd: pages, and reads that need no majority;
///                                       but not before the own log is applied, nor with --take-over-from or a check of the data at the start
/// </code></remarks>
internal sealed class MemberPublication
{
    private static readonly TimeSpan _lookInterval = TimeSpan.FromMilliseconds(100);
    private readonly KvNode _node;
    private readonly KvServerOptions _options;
    private readonly ILogger _log;
    private readonly TimeProvider _clock;

    /// <summary>Begins to publish.</summary>
    /// <param name="node">The member, which has started.</param>
    /// <param name="takeover">Has to begin before clients are served.</param>
    /// <param name="options">How long a leader is waited for.</param>
    /// <param name="log">Where it tells what it waits for.</param>
    /// <param name="clock">Time for waits.</param>
    public MemberPublication(KvNode node, TakeoverRunner? takeover, KvServerOptions options, ILogger log, TimeProvider clock)
    {
        (_node, _options, _log, _clock) = (node, options, log, clock);
        Done = PublishAsync(takeover);
    }

    /// <summary>Completes when the member is published; with a reason if it must not go on.</summary>
    public Task<string?> Done { get; }

    /// <summary>Completes when clients may be served.</summary>
    public async Task ServableAsync()
    {
        var mustBePublished = _options.TakeOver is not null || _node.Settings.Corruption.AtStart;
        if (mustBePublished || await IsDoneWithinAsync(_options.ReadyTimeout).ConfigureAwait(false))
        {
            await Done.ConfigureAwait(false);
            return;
        }

        while (!HasRecovered && !await IsDoneWithinAsync(_lookInterval).ConfigureAwait(false))
        {
            // A log of gigabytes is applied: reads would go back in time.
        }

        if (!Done.IsCompleted)
        {
            _log.ReadyTimedOut(_node.Status.Self, _options.ReadyTimeout);
        }
    }

    /// <summary>Whether the log of earlier runs is applied as far as it was committed then: reads from this member alone are no older than they were.</summary>
    private bool HasRecovered => _node.Status.Ticked.Nanoseconds > 0 && _node.Status.AppliedIndex >= _node.Status.CommitIndex;

    private async Task<string?> PublishAsync(TakeoverRunner? takeover)
    {
        var publishing = _node.PublishAsync();
        while (await Task.WhenAny(publishing, Task.Delay(_options.RequestTimeout, _clock)).ConfigureAwait(false) != publishing)
        {
            _log.NotPublished(_node.Status.Self, _options);
        }

        if (await publishing.ConfigureAwait(false) is var error and not KvError.None)
        {
            return $"the member could not be published: {ErrorMap.Text(error)}";
        }

        _log.Published(_node.Status.Self, _node.Status.Cluster, _options);
        return await _node.FindInconsistencyAsync().ConfigureAwait(false) ?? (takeover is null ? null : await takeover.StartAsync().ConfigureAwait(false));
    }

    private async Task<bool> IsDoneWithinAsync(TimeSpan time) =>
        await Task.WhenAny(Done, Task.Delay(time, _clock)).ConfigureAwait(false) == Done;
}
