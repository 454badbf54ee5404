using Grpc.Core;

namespace Kv.Gateway.Http2.Calls;

/// <summary>Lets the owner of a <see cref="GrpcServer"/> check and observe its calls.</summary>
internal interface ICallMonitor
{
    /// <summary>Creates the observer of a served method.</summary>
    ICallObserver Observe(IMethod method);

    /// <summary>Finds the observer of a path at which no method is served; null for none.</summary>
    ICallObserver? ObserveUnserved(string path);

    /// <summary>Checks a call before it reaches its service; returns the status to refuse it with, or null.</summary>
    Status? Refusal(string path, ICallClient client);
}
