using Kv.Actors.Adapters.Consul.Catalog;
using Kv.Actors.Adapters.Consul.Common;
using Kv.Actors.Adapters.Consul.Keys;

namespace Kv.Actors.Adapters.Consul.Health;

/// <summary>A write that follows from health checking. Each is idempotent, and is planned again when it runs.</summary>
internal abstract record HealthWrite
{
    private HealthWrite(string key) => Key = key;

    /// <summary>The store key that the write is about. A newer write for the same key replaces a queued one.</summary>
    public string Key { get; }

    /// <summary>Stores the result of a check of the node or instance with the key <paramref name="Record"/>.</summary>
    public sealed record StoreResult(string Record, string CheckId, CallResult Outcome) : HealthWrite(CatalogKeys.State(Record, CheckId));

    /// <summary>Adds an instance to Kv.Client's discovery or removes it, according to its health.</summary>
    public sealed record Publish(string Record, ServiceRecord Service) : HealthWrite(CatalogKeys.Published(Service.Name, Service.Node, Service.Id));

    /// <summary>Removes an instance whose record is gone from Kv.Client's discovery.</summary>
    public sealed record Unpublish(ServiceRecord Service) : HealthWrite(CatalogKeys.Published(Service.Name, Service.Node, Service.Id));

    /// <summary>Deregisters an instance that stayed critical for too long.</summary>
    public sealed record Deregister(string Record) : HealthWrite(Record);

    /// <summary>Destroys a session because one of its checks is critical or was removed, or its node was removed.</summary>
    public sealed record DestroySession(Session Session) : HealthWrite(CatalogKeys.Text(ConsulKeys.In(ConsulKeys.Session, Session.Id)));
}
