using Kv.Actors.Node;
using Kv.Actors.Settings;
using Kv.Gateway.Config;
using Kv.Gateway.Http;
using Kv.Gateway.Kestrel;
using Kv.Gateway.Peers;
using Kv.Persistence.Io;
using Microsoft.Extensions.Logging.Abstractions;

namespace Kv.Gateway.Hosting;

/// <summary>Tells the other members why this one exits with an error. It logs nothing, so that the reason stays the last line of the log.</summary>
internal static class ExitReport
{
    /// <summary>A handshake on a busy machine takes seconds. Once one member knows, an unreachable one delays the exit less.</summary>
    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(5), _timeoutAfterFirst = TimeSpan.FromSeconds(1);

    /// <param name="node">Null if it has not started; the initial members are told then.</param>
    public static async Task SendAsync(KvServerOptions options, KvNode? node, string reason)
    {
        List<string> own = [.. options.AdvertisePeerUrls.Select(static url => $"{url}")];
        var members = node?.PublishedState.Current.Members;
        own.AddRange(members?.Find(node!.Status.Self)?.PeerUrls ?? []);
        var initial = options.InitialCluster.Where(member => member.Name != options.Name).SelectMany(static member => member.PeerUrls);
        var known = members?.All.SelectMany(static member => member.PeerUrls) ?? [];
        var others = known.Concat(initial.Select(static url => $"{url}")).Except(own).ToList();
        if (others.Count == 0 || (node?.Settings ?? TryReadSettings(options)) is not { } settings)
        {
            return;
        }

        var caller = settings with { ListenPeerUrls = [] };
        using var key = await TryReadKeyAsync(settings.DataDir).ConfigureAwait(false);
        await using var network = new PeerNetwork(caller, new ListenSockets(false, false), TextResponses.NotFound, NullLogger.Instance, TimeProvider.System)
        {
            OwnKey = key,
        };
        using var deadline = new CancellationTokenSource(_timeout);
        var notice = ExitNotices.Format(own.Distinct(), reason);

        // The calls run apart from this thread, because reading the certificates may hang. A member that cannot be told points to this one's log.
        var calls = others.Select(url => Task.Run(() => TellAsync(url)));
        await Task.WhenAll(calls).WaitAsync(deadline.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        async Task TellAsync(string url)
        {
            await network.PostAsync(url, ExitNotices.Path, notice, deadline.Token).ConfigureAwait(false);
            deadline.CancelAfter(_timeoutAfterFirst);
        }
    }

    /// <summary>Returns null if the data directory is the reason for the exit, or its disk hangs. A protected member then refuses the report.</summary>
    private static async Task<PeerKey?> TryReadKeyAsync(string dataDir)
    {
        try
        {
            return await Task.Run(() => PeerKey.TryRead(PhysicalDisk.Instance, dataDir)).WaitAsync(_timeoutAfterFirst).ConfigureAwait(false);
        }
        catch (Exception unreadable) when (unreadable is IOException or UnauthorizedAccessException or TimeoutException)
        {
            return null;
        }
    }

    /// <summary>Returns null if the settings are the reason for the exit.</summary>
    private static KvSettings? TryReadSettings(KvServerOptions options)
    {
        try
        {
            return KvSettings.Read(NodeBootstrapper.Merge([options.HoconOverlay, options.HoconText]));
        }
        catch (InvalidDataException)
        {
            return null;
        }
    }
}
