using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Gateway.Config;
using Kv.Gateway.Grpc;
using Kv.Gateway.Logging;

namespace Kv.Gateway.Hosting;

/// <summary>Publishes a member's name and client URLs to its cluster, which needs a quorum, and decides when clients may be served.</summary>
/// <remarks>
/// Clients are served once the member is published. As in etcd, they are also served when the ready timeout passes without a leader: status pages
/// and serializable reads then work. That fallback waits until the local log is applied, and is off with <c>--take-over-from</c> and with the
/// initial corruption check. With a root password it also waits until that is in force.
/// </remarks>
internal sealed class MemberPublication
{
    private static readonly TimeSpan _pollInterval = TimeSpan.FromMilliseconds(100);
    private readonly KvNode _node;
    private readonly KvServerOptions _options;
    private readonly ILogger _log;
    private readonly TimeProvider _clock;
    private readonly RootUser? _rootUser;

    /// <summary>Starts to publish.</summary>
    /// <param name="node">The started node.</param>
    /// <param name="takeover">Started before clients are served; null for a member that cannot take over from etcd.</param>
    /// <param name="options">The timeouts.</param>
    /// <param name="log">Receives the progress.</param>
    /// <param name="clock">Measures the timeouts.</param>
    public MemberPublication(KvNode node, TakeoverRunner? takeover, KvServerOptions options, ILogger log, TimeProvider clock)
    {
        (_node, _options, _log, _clock) = (node, options, log, clock);
        _rootUser = options.RootPassword is { } password ? new RootUser(node, password, options.UntrimmedRootPassword ?? password, log, clock) : null;
        Done = PublishAsync(takeover);
    }

    /// <summary>Completes when the member is published. The result is null, or why the member must stop.</summary>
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

        if (await LacksRootPasswordAsync().ConfigureAwait(false))
        {
            _log.RootPasswordWaits();
        }

        while ((!HasRecovered || await LacksRootPasswordAsync().ConfigureAwait(false)) && !await IsDoneWithinAsync(_pollInterval).ConfigureAwait(false))
        {
            // Reads would return older data than before the restart, or need no password, or accept the old one.
        }

        if (!Done.IsCompleted)
        {
            _log.ReadyTimedOut(_node.Status.Self, _options.ReadyTimeout);
        }
    }

    /// <summary>Whether all entries that were committed before the restart are applied.</summary>
    private bool HasRecovered => _node.Status.Ticked.Nanoseconds > 0 && _node.Status.AppliedIndex >= _node.Status.CommitIndex;

    private async Task<bool> LacksRootPasswordAsync() => _rootUser is not null && !await _rootUser.IsInForceAsync().ConfigureAwait(false);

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
        if (_rootUser is not null && await _rootUser.ApplyAsync().ConfigureAwait(false) is var refusal and not KvError.None)
        {
            const string NoPassword = "root was added with --no-password: start without the variable, and delete root";
            return $"{BitnamiVariables.Password} could not be applied: {(refusal == KvError.NoPasswordUser ? NoPassword : ErrorMap.Text(refusal))}";
        }

        return await _node.FindInconsistencyAsync().ConfigureAwait(false) ?? (takeover is null ? null : await takeover.StartAsync().ConfigureAwait(false));
    }

    private async Task<bool> IsDoneWithinAsync(TimeSpan time) =>
        await Task.WhenAny(Done, Task.Delay(time, _clock)).ConfigureAwait(false) == Done;
}
