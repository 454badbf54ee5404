using Microsoft.AspNetCore.Diagnostics.HealthChecks;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace KvActors.Starter;

/// <summary>The endpoints for Kubernetes, load balancers and monitoring.</summary>
public static class Probes
{
    public static void MapProbes(this WebApplication app)
    {
        // Liveness runs no check. A restart does not help while the store is down, and an evicted node exits by itself.
        app.MapHealthChecks("/alive", new HealthCheckOptions { Predicate = _ => false });

        // A node is ready while it is in the cluster and its actors run.
        app.MapHealthChecks("/ready", new HealthCheckOptions
        {
            Predicate = check => check.Name == "kv-cluster",
            ResultStatusCodes = { [HealthStatus.Degraded] = StatusCodes.Status503ServiceUnavailable },
        });

        // All checks with their reasons, which name internal addresses. Do not expose this path to the public.
        app.MapHealthChecks("/health", new HealthCheckOptions { ResponseWriter = WriteReasonsAsync });
    }

    private static Task WriteReasonsAsync(HttpContext http, HealthReport report) => http.Response.WriteAsJsonAsync(
        report.Entries.ToDictionary(check => check.Key, check => new { Status = check.Value.Status.ToString(), check.Value.Description }));
}
