using Kv.Actors.Adapters.Consul.Catalog;

namespace Kv.Actors.Adapters.Consul.Health;

/// <summary>Runs a health check against its target. The gateway implements it with HTTP, TCP and gRPC.</summary>
internal interface ICheckCaller
{
    /// <summary>Runs a check once. The task must complete within the check's timeout.</summary>
    Task<CallResult> CallAsync(CheckDefinition check, CancellationToken cancel);
}
