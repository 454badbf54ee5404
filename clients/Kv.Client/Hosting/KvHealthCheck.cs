using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Kv.Client.Hosting;

/// <summary>Healthy when the cluster accepts the client's user and answers a linearizable read, as with <c>etcdctl endpoint health</c>.</summary>
/// <param name="find">Finds the client, whose own settings may be wrong.</param>
internal sealed class KvHealthCheck(Func<KvClient> find) : IHealthCheck
{
    public async Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        try
        {
            await find().GetAsync("health", cancellationToken).ConfigureAwait(false);
            return HealthCheckResult.Healthy();
        }
        catch (KvAccessDeniedException refusal) when (refusal.ServerMessage.Contains("permission denied", StringComparison.Ordinal))
        {
            return HealthCheckResult.Healthy();                  // the user is authenticated, and only lacks permission for this key
        }
        catch (KvException failure)
        {
            return new HealthCheckResult(context.Registration.FailureStatus, failure.Message, failure);
        }
    }
}
