using Kv.Actors.Adapters.Consul.Health;
using Kv.Actors.Adapters.Shared;
using Kv.Gateway.Consul.Requests;
using Kv.Gateway.Logging;

namespace Kv.Gateway.Consul.Health;

/// <summary>Writes the events of health checking to the gateway's log.</summary>
internal sealed class HealthLog(ILogger log) : IHealthLog
{
    /// <inheritdoc/>
    public void ServiceRemoved(string service, string id) => log.CriticalServiceRemoved(service, id);

    /// <inheritdoc/>
    public void WriteFailed(string key, AdapterError error) => log.CheckNotWritten(key, ConsulRefusal.Of(error).Message);

    /// <inheritdoc/>
    public void Failed(Exception failure) => log.ChecksFailed(failure);
}
