using Grpc.Core;
using Grpc.Reflection;
using ServiceDescriptor = Google.Protobuf.Reflection.ServiceDescriptor;
using V1 = Grpc.Reflection.V1;
using V1Alpha = Grpc.Reflection.V1Alpha;

namespace Kv.Gateway.Services;

/// <summary>
/// <c>grpc.reflection.v1.ServerReflection</c>, which lists the services for tools such as grpcurl. Descriptors are loaded on the first request.
/// </summary>
internal sealed class ReflectionService(Func<IEnumerable<ServiceDescriptor>> services) : V1.ServerReflection.ServerReflectionBase
{
    private readonly Lazy<ReflectionV1ServiceImpl> _answers = new(() => new ReflectionV1ServiceImpl([.. services()]));

    /// <inheritdoc/>
    public override Task ServerReflectionInfo(
        IAsyncStreamReader<V1.ServerReflectionRequest> requestStream,
        IServerStreamWriter<V1.ServerReflectionResponse> responseStream, ServerCallContext context) =>
        _answers.Value.ServerReflectionInfo(requestStream, responseStream, context);
}

/// <summary>The same service under the name that older clients use, <c>grpc.reflection.v1alpha.ServerReflection</c>.</summary>
internal sealed class AlphaReflectionService(Func<IEnumerable<ServiceDescriptor>> services) : V1Alpha.ServerReflection.ServerReflectionBase
{
    private readonly Lazy<ReflectionServiceImpl> _answers = new(() => new ReflectionServiceImpl([.. services()]));

    /// <inheritdoc/>
    public override Task ServerReflectionInfo(
        IAsyncStreamReader<V1Alpha.ServerReflectionRequest> requestStream,
        IServerStreamWriter<V1Alpha.ServerReflectionResponse> responseStream, ServerCallContext context) =>
        _answers.Value.ServerReflectionInfo(requestStream, responseStream, context);
}
