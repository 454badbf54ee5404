using Akka.Actor;
using Akka.Event;
using Kv.Client.Recipes;

namespace Kv.Client.Akka;

/// <summary>Keeps a node's <see cref="ContactPoint"/> in the store, so that <see cref="KvServiceDiscovery"/> finds it.</summary>
/// <param name="prefix">The prefix of the nodes' keys, which continue with the service's name.</param>
internal sealed class NodeRegistration(ExtendedActorSystem system, KvClient client, string prefix)
{
    private static readonly TimeSpan _checkInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan _retryInterval = TimeSpan.FromSeconds(5);

    public async Task RunAsync(CancellationToken stopping)
    {
        var hasWarned = false;
        while (!stopping.IsCancellationRequested)
        {
            try
            {
                await RegisterAsync(stopping).ConfigureAwait(false);
                hasWarned = false;
            }
            catch (Exception failure) when (!stopping.IsCancellationRequested)
            {
                if (!hasWarned)
                {
                    Logging.GetLogger(system, typeof(KvServiceDiscovery)).Warning(
                        "This node cannot register for discovery, and keeps trying (akka.discovery.kv.register): {0}", failure.Message);
                }

                hasWarned = true;
                await Task.Delay(_retryInterval, stopping).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Returns when the registration is lost or outdated. Cluster Bootstrap can be started at any time.</summary>
    private async Task RegisterAsync(CancellationToken stopping)
    {
        if (ContactPoint.Of(system) is not { } own)
        {
            await Task.Delay(_checkInterval, stopping).ConfigureAwait(false);
            return;
        }

        var registration = await new KvGroup(client, prefix + own.Service).JoinAsync(own.Address, stopping).ConfigureAwait(false);
        await using (registration.ConfigureAwait(false))
        {
            while (registration.IsHeld && ContactPoint.Of(system) == own)
            {
                await Task.Delay(_checkInterval, stopping).ConfigureAwait(false);
            }
        }
    }
}
