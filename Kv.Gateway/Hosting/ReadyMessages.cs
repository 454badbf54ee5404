using Kv.Gateway.Config;
using Kv.Gateway.Logging;

namespace Kv.Gateway.Hosting;

/// <summary>Logs that the service is ready, and at which addresses.</summary>
/// <param name="options">The listeners.</param>
/// <param name="uiPath">The path of the web UI.</param>
/// <param name="log">Receives the lines.</param>
internal sealed class ReadyMessages(KvServerOptions options, string uiPath, ILogger log)
{
    /// <summary>Logs etcd's messages, which scripts and test frameworks wait for.</summary>
    public void Announce(TimeSpan took)
    {
        foreach (var url in options.ListenClientUrls)
        {
            AnnounceListener(url, options.ListenClientHttpUrls.Count > 0 ? "grpc" : "grpc+http");
        }

        foreach (var url in options.ListenClientHttpUrls)
        {
            AnnounceListener(url, "http");
        }

        AnnounceUi();
        log.ReadyToServe(took);
    }

    /// <summary>Suggests a first command to a user at a terminal, once the cluster has a leader that can execute it.</summary>
    /// <param name="published">Completes with null when the member is published.</param>
    /// <param name="started">The timestamp of the start.</param>
    public async Task AnnounceAtPromptAsync(Task<string?> published, long started)
    {
        if (await published.ConfigureAwait(false) is null)
        {
            AnnounceUi();
            log.ReadyAtPrompt(TimeProvider.System.GetElapsedTime(started), options.AdvertiseClientUrls[0].HostPort);
        }
    }

    private void AnnounceListener(KvUrl url, string traffic)
    {
        if (url.IsTls)
        {
            log.ServingSecurely(traffic, url.HostPort);
        }
        else
        {
            log.ServingInsecurely(traffic, url.HostPort);
        }
    }

    private void AnnounceUi()
    {
        var urls = options.ListenClientHttpUrls.Count > 0 ? options.ListenClientHttpUrls : options.AdvertiseClientUrls;
        if (options.EnableUi && urls.FirstOrDefault(static url => !url.IsUnix) is { } url)
        {
            log.ServingPage($"{url}{uiPath}");
        }
    }
}
