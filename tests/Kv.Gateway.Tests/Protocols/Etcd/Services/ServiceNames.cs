using Grpc.Core;

namespace Kv.Gateway.Tests.Services;

/// <summary>Finds the names of the services that a test binds.</summary>
internal sealed class ServiceNames : ServiceBinderBase
{
    public HashSet<string> Found { get; } = [];

    public override void AddMethod<TRequest, TResponse>(Method<TRequest, TResponse> method, UnaryServerMethod<TRequest, TResponse>? handler) =>
        Found.Add(method.ServiceName);

    public override void AddMethod<TRequest, TResponse>(Method<TRequest, TResponse> method, ServerStreamingServerMethod<TRequest, TResponse>? handler) =>
        Found.Add(method.ServiceName);

    public override void AddMethod<TRequest, TResponse>(Method<TRequest, TResponse> method, DuplexStreamingServerMethod<TRequest, TResponse>? handler) =>
        Found.Add(method.ServiceName);
}
