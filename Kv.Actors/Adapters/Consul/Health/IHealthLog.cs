using Kv.Actors.Adapters.Shared;

namespace Kv.Actors.Adapters.Consul.Health;

/// <summary>Receives the log events of health checking. The gateway implements it, because it has the event ids and Consul's texts for errors.</summary>
internal interface IHealthLog
{
    /// <summary>An instance is being deregistered because it stayed critical for too long.</summary>
    void ServiceRemoved(string service, string id);

    /// <summary>A write to a key failed and will be retried.</summary>
    void WriteFailed(string key, AdapterError error);

    /// <summary>An unexpected exception occurred, for example because of a malformed record.</summary>
    void Failed(Exception failure);
}
