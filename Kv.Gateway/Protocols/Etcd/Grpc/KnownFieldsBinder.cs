using Google.Protobuf;
using Grpc.Core;

namespace Kv.Gateway.Grpc;

/// <summary>Binds a generated service with request marshallers that skip unknown fields; see <see cref="MessageMarshaller"/>.</summary>
/// <param name="binder">Takes the methods.</param>
/// <param name="requests">The parsers of the service's requests.</param>
internal sealed class KnownFieldsBinder(ServiceBinderBase binder, params MessageParser[] requests) : ServiceBinderBase
{
    /// <inheritdoc/>
    public override void AddMethod<TRequest, TResponse>(Method<TRequest, TResponse> method, UnaryServerMethod<TRequest, TResponse>? handler) =>
        binder.AddMethod(Known(method), handler);

    /// <inheritdoc/>
    public override void AddMethod<TRequest, TResponse>(Method<TRequest, TResponse> method, ServerStreamingServerMethod<TRequest, TResponse>? handler) =>
        binder.AddMethod(Known(method), handler);

    /// <inheritdoc/>
    public override void AddMethod<TRequest, TResponse>(Method<TRequest, TResponse> method, DuplexStreamingServerMethod<TRequest, TResponse>? handler) =>
        binder.AddMethod(Known(method), handler);

    private Method<TRequest, TResponse> Known<TRequest, TResponse>(Method<TRequest, TResponse> method)
        where TRequest : class
        where TResponse : class
    {
        var parser = Array.Find(requests, static parser => parser.GetType().GenericTypeArguments[0] == typeof(TRequest))
            ?? throw new InvalidOperationException($"{method.FullName} is bound without the parser of its requests.");
        var responses = LeaseKeysMarshaller.Instance as Marshaller<TResponse> ?? method.ResponseMarshaller;
        return new(method.Type, method.ServiceName, method.Name, MessageMarshaller.WithoutUnknownFields(method.RequestMarshaller, parser), responses);
    }
}
