using Grpc.Core;

namespace Kv.Gateway.Http2.Calls;

/// <summary>The rules and records that the owner of a <see cref="GrpcServer"/> adds to its calls.</summary>
internal interface ICallMonitor
{
    /// <summary>Creates the observer of a served method.</summary>
    ICallObserver Observe(IMethod method);

    /// <summary>Finds the observer of a path at which no method is served; null for none.</summary>
    ICallObserver? ObserveUnserved(string path);

    /// <summary>Refuses a call before its service sees it; null lets it pass.</summary>
    Status? Refusal(string path, ICallClient client);
}
