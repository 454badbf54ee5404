using System.Collections.Concurrent;
using System.Diagnostics;
using Grpc.Core;

namespace Kv.Gateway.Http2.Calls;

/// <summary>Settings that all methods of a <see cref="GrpcServer"/> share.</summary>
/// <param name="MaxReceiveBytes">Largest message that is accepted.</param>
/// <param name="BehindText">Error text for a client that leaves responses unread while memory is short.</param>
/// <param name="Clock">For deadlines.</param>
/// <param name="Monitor">Checks and records calls.</param>
internal sealed record GrpcServerSetup(int MaxReceiveBytes, string BehindText, TimeProvider Clock, ICallMonitor Monitor)
{
    /// <summary>Returns the code that goes with <see cref="BehindText"/>.</summary>
    public Func<StatusCode> BehindCode { get; init; } = static () => StatusCode.ResourceExhausted;

    /// <summary>The paths of the methods whose connections must not wait behind all other busy connections.</summary>
    public IReadOnlyCollection<string> UrgentMethods { get; init; } = [];
}

/// <summary>All served gRPC methods.</summary>
/// <param name="services">The binder of each service, by full name. A service is bound on its first call, so it delays neither start-up nor other
/// services.</param>
/// <param name="setup">Settings shared by all methods.</param>
internal sealed class GrpcServer(IReadOnlyDictionary<string, Action<ServiceBinderBase>> services, GrpcServerSetup setup)
{
    private readonly ConcurrentDictionary<string, Lazy<Table>> _bound = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, GrpcMethod> _called = new(StringComparer.Ordinal);

    /// <summary>The paths of all methods. It binds every service.</summary>
    public IEnumerable<string> Paths => services.SelectMany(service => TableOf(service.Key, service.Value).Methods.Keys);

    /// <summary>Finds the method at a path, <c>/package.Service/Method</c> in the exact case; null if there is none.</summary>
    public GrpcMethod? Find(string path)
    {
        if (_called.TryGetValue(path, out var known))
        {
            return known;
        }

        if (ServiceOf(path) is not { } service || !services.TryGetValue(service, out var bind))
        {
            return null;
        }

        return TableOf(service, bind).Methods.TryGetValue(path, out var method) ? _called.GetOrAdd(path, method) : null;
    }

    /// <summary>Begins a call.</summary>
    /// <param name="transport">Connects the call to its client.</param>
    /// <param name="call">Receives the client's data; null when the call was refused.</param>
    public void Begin(GrpcMethod method, ICallTransport transport, out GrpcCall? call)
    {
        if (Refusal(method, transport) is { } refusal)
        {
            Refuse(refusal, transport);
            call = null;
            return;
        }

        call = method.Call(transport);
    }

    /// <summary>Refuses a call to a method that is not served.</summary>
    public void Refuse(string path, ICallTransport transport) => Refuse(Refusal(path, transport), transport);

    /// <summary>Asks the monitor to check a call. Records and returns the status of a refused call; null means that it is allowed.</summary>
    public Status? Refusal(GrpcMethod method, ICallClient client) =>
        setup.Monitor.Refusal(method.Path, client) is { } refusal ? Record(method.Observer, refusal, client) : null;

    /// <summary>Records a call of a method that is not served, and returns its status.</summary>
    public Status Refusal(string path, ICallClient client) =>
        Record(setup.Monitor.ObserveUnserved(path), new Status(StatusCode.Unimplemented, Describe(path)), client);

    private static void Refuse(Status status, ICallTransport transport)
    {
        transport.SendStatus(status, null);
        transport.Release();
    }

    private static Status Record(ICallObserver? observer, Status refusal, ICallClient client)
    {
        observer?.Ended(new CallEnd(refusal.StatusCode, Stopwatch.GetTimestamp(), Requested: 0, observer.Begun(client), client) { Text = refusal.Detail });
        return refusal;
    }

    private Table TableOf(string service, Action<ServiceBinderBase> bind) =>
        _bound.GetOrAdd(service, static (_, all) => new Lazy<Table>(() => Table.Of(all.bind, all.setup)), (bind, setup)).Value;

    /// <summary>Returns grpc-go's error text for an unknown path.</summary>
    private string Describe(string path)
    {
        if (ServiceOf(path) is not { } service)
        {
            return $"malformed method name: \"{path}\"";
        }

        return services.ContainsKey(service) ? $"unknown method {path[(service.Length + 2)..]} for service {service}" : $"unknown service {service}";
    }

    /// <summary>Returns the service's name in a path; null if it has none.</summary>
    private static string? ServiceOf(string path) => path.LastIndexOf('/') is >= 1 and var slash && path[0] == '/' ? path[1..slash] : null;

    /// <summary>The methods of one service.</summary>
    private sealed class Table(GrpcServerSetup setup) : ServiceBinderBase
    {
        public Dictionary<string, GrpcMethod> Methods { get; } = new(StringComparer.Ordinal);

        public static Table Of(Action<ServiceBinderBase> bind, GrpcServerSetup setup)
        {
            var table = new Table(setup);
            bind(table);
            return table;
        }

        public override void AddMethod<TRequest, TResponse>(Method<TRequest, TResponse> method, UnaryServerMethod<TRequest, TResponse>? handler) =>
            Add(method, new UnaryMethod<TRequest, TResponse>(method, handler!, setup));

        public override void AddMethod<TRequest, TResponse>(Method<TRequest, TResponse> method, ServerStreamingServerMethod<TRequest, TResponse>? handler) =>
            Add(method, new ServerStreamingMethod<TRequest, TResponse>(method, handler!, setup));

        public override void AddMethod<TRequest, TResponse>(Method<TRequest, TResponse> method, DuplexStreamingServerMethod<TRequest, TResponse>? handler) =>
            Add(method, new DuplexMethod<TRequest, TResponse>(method, handler!, setup));

        private void Add(IMethod method, GrpcMethod served) => Methods.Add(method.FullName, served);
    }
}
