using System.Net;
using Kv.Actors.Metrics;
using Kv.Gateway.Http2.Calls;

namespace Kv.Gateway;

/// <summary>Calls of one client in the last minute.</summary>
/// <param name="Client">Its address, with the port while it has few connections.</param>
/// <param name="User">Its user; null when that is not known.</param>
/// <param name="Agent">The user agent; empty when the requests have none.</param>
/// <param name="Calls">All calls.</param>
/// <param name="Writes">Puts, deletes and transactions.</param>
/// <param name="Reads">Ranges.</param>
internal sealed record ClientCalls(string Client, string? User, string Agent, int Connections, double Calls, double Writes, double Reads);

/// <summary>Calls of one method in the last minute.</summary>
/// <param name="Times">Calls by duration: see <see cref="CallSamples.Quantile"/>. Empty for streams.</param>
internal sealed record MethodCalls(string Path, double Calls, double[] Times);

/// <summary>A call that has ended.</summary>
/// <param name="Method">A gRPC path, or <c>PROTOCOL/KIND</c>.</param>
/// <param name="Took">Null for a stream or a blocking query.</param>
internal readonly record struct SampledCall(string Method, bool IsWrite, bool IsRead, EndPoint? Remote, string Agent, TimeSpan? Took);

/// <summary>Estimates the busiest clients and the call durations from a sample of the last minute's calls. Thread-safe.</summary>
/// <remarks>
/// At low rates every call is sampled. At high rates one call in 2, 4, 8 … is sampled and weighted accordingly. A skipped call costs a multiplication and a
/// comparison, because a hash of its start time serves as the random number.
/// </remarks>
/// <param name="userOf">Finds the user of a call; called until a client has one.</param>
/// <param name="clock">Must use the same timestamps as the calls.</param>
internal sealed class CallSamples(Func<ICallClient, string?> userOf, TimeProvider clock)
{
    /// <summary>Connections from one address that are listed separately; more are merged.</summary>
    private const int MaxConnections = 8;

    /// <summary>Characters kept of a user agent, because a client could send a megabyte.</summary>
    private const int MaxAgent = 200;

    private const int MaxClients = 500, Windows = 6, SamplesPerSecond = 256, TimesPerDoubling = 4, Times = 27 * TimesPerDoubling;
    private const ulong Golden = 0x9E3779B97F4A7C15;           // spreads timestamps, whose last digits may all be the same

    private static readonly TimeSpan _window = TimeSpan.FromSeconds(10);

    private readonly Lock _gate = new();
    private readonly Queue<Window> _windows = new();
    private Window _current = new(0);
    private uint _mask;                                        // a call is skipped if its hash has any of these bits
    private long _second;
    private int _inSecond;

    /// <summary>All writes of protocols other than gRPC, which counts its own.</summary>
    public Counter OtherWrites { get; } = new();

    /// <summary>All reads of those protocols.</summary>
    public Counter OtherReads { get; } = new();

    /// <summary>Whether a method changes keys, as far as its path tells.</summary>
    public static bool IsWrite(string path) => path is "/etcdserverpb.KV/Put" or "/etcdserverpb.KV/DeleteRange" or "/etcdserverpb.KV/Txn";

    /// <summary>Whether a method reads keys.</summary>
    public static bool IsRead(string path) => path is "/etcdserverpb.KV/Range" or "/etcdserverpb.KV/RangeStream";

    /// <summary>Returns a quantile of the call durations, in milliseconds; null without calls.</summary>
    /// <param name="times">Call counts in logarithmic buckets: four for each doubling, starting at one microsecond.</param>
    /// <param name="share">0 to 1.</param>
    public static double? Quantile(IReadOnlyList<double> times, double share)
    {
        var left = times.Sum() * share;
        for (var i = 0; i < times.Count; i++)
        {
            left -= times[i];
            if (left <= 0 && times[i] > 0)
            {
                return Math.Pow(2, (i + 1.0) / TimesPerDoubling) / 1000;
            }
        }

        return null;
    }

    /// <summary>Whether a call is sampled.</summary>
    /// <param name="started">Timestamp of its start.</param>
    public bool IsDue(long started) => ((uint)((ulong)started * Golden >> 32) & Volatile.Read(ref _mask)) == 0;

    /// <summary>Records a sampled gRPC call that has ended.</summary>
    public void Add(string path, in CallEnd end)
    {
        var client = end.Client;
        TimeSpan? took = end.Requested == 0 ? null : clock.GetElapsedTime(end.Requested);
        Add(new SampledCall(path, IsWrite(path), IsRead(path), client.Remote, client.Header("user-agent") ?? "", took), () => userOf(client));
    }

    /// <summary>Counts a request of a protocol other than gRPC, and returns whether it is sampled.</summary>
    /// <param name="started">Timestamp of its start.</param>
    public bool Count(bool isWrite, long started)
    {
        var counter = isWrite ? OtherWrites : OtherReads;
        counter.Add();
        return IsDue(started + counter.Value);                 // pipelined requests may share a timestamp
    }

    /// <summary>Records a sampled call of any protocol.</summary>
    public void Add(SampledCall call, Func<string?> findUser)
    {
        var now = clock.GetTimestamp();
        var connection = call.Remote?.ToString() ?? "unix";
        lock (_gate)
        {
            var weight = _mask + 1L;
            Adapt(now);
            var window = At(now);
            if (!window.Clients.TryGetValue(connection, out var client))
            {
                if (window.Clients.Count == MaxClients)
                {
                    connection = "others";
                }

                if (!window.Clients.TryGetValue(connection, out client))
                {
                    window.Clients[connection] = client = Find(connection) is { } known
                        ? new Client(known)
                        : new Client(call.Remote as IPEndPoint, findUser(), call.Agent[..Math.Min(call.Agent.Length, MaxAgent)]);
                }
            }

            client.User ??= findUser();                        // a connection may log in after its first request
            client.Calls += weight;
            client.Writes += call.IsWrite ? weight : 0;
            client.Reads += call.IsRead ? weight : 0;
            if (!window.Methods.TryGetValue(call.Method, out var method))
            {
                window.Methods[call.Method] = method = new Method();
            }

            method.Calls += weight;
            if (call.Took is { } took)
            {
                var microseconds = (uint)Math.Min(uint.MaxValue, took.TotalMicroseconds);
                method.Times[Math.Min(Times - 1, (int)(Math.Log2(Math.Max(1, microseconds)) * TimesPerDoubling))] += weight;
            }
        }
    }

    /// <summary>Returns the clients of the last minute, those with most calls first.</summary>
    public IReadOnlyList<ClientCalls> Clients(int most)
    {
        lock (_gate)
        {
            DropOldWindows();
            return [.. _windows.SelectMany(static window => window.Clients)
                .GroupBy(static client => client.Key, static client => client.Value, StringComparer.Ordinal)
                .GroupBy(static connection => (Address: connection.First().Address?.ToString() ?? connection.Key, connection.First().Agent))
                .SelectMany(host => host.Count() <= MaxConnections
                    ? host.Select(connection => Sum(connection.Key, connection, 1))
                    : [Sum(
                        $"{host.Key.Address} ({host.Count()} × {(host.Key.Agent.Length > 0 ? host.Key.Agent : "unnamed program")})",
                        host.SelectMany(static connection => connection), host.Count())])
                .OrderByDescending(static client => client.Calls).ThenBy(static client => client.Client, StringComparer.Ordinal).Take(most)];
        }
    }

    /// <summary>Returns the methods called in the last minute.</summary>
    public IReadOnlyList<MethodCalls> Methods()
    {
        lock (_gate)
        {
            DropOldWindows();
            return [.. _windows.SelectMany(static window => window.Methods)
                .GroupBy(static method => method.Key, static method => method.Value, StringComparer.Ordinal).Select(method =>
                {
                    var times = new double[Times];
                    foreach (var part in method)
                    {
                        for (var i = 0; i < Times; i++)
                        {
                            times[i] += part.Times[i];
                        }
                    }

                    return new MethodCalls(method.Key, method.Sum(static part => part.Calls), times);
                })];
        }
    }

    private static ClientCalls Sum(string name, IEnumerable<Client> parts, int connections)
    {
        var all = parts.ToList();
        return new ClientCalls(
            name, all[^1].User, all[0].Agent, connections, all.Sum(static part => part.Calls),
            all.Sum(static part => part.Writes), all.Sum(static part => part.Reads));
    }

    private Client? Find(string connection)
    {
        foreach (var window in _windows)
        {
            if (window.Clients.TryGetValue(connection, out var known))
            {
                return known;
            }
        }

        return null;
    }

    /// <summary>Halves the sampling rate when this second had too many samples, and doubles it when the last second had few.</summary>
    private void Adapt(long now)
    {
        if (clock.GetElapsedTime(_second, now) >= TimeSpan.FromSeconds(1))
        {
            _mask = _inSecond < SamplesPerSecond / 4 ? _mask >> 1 : _mask;
            (_second, _inSecond) = (now, 0);
        }
        else if (++_inSecond >= SamplesPerSecond && _mask < ushort.MaxValue)
        {
            _mask = (_mask << 1) | 1;
            _inSecond = SamplesPerSecond / 2;
        }
    }

    private Window At(long now)
    {
        if (_windows.Count == 0 || clock.GetElapsedTime(_current.Began, now) >= _window)
        {
            _windows.Enqueue(_current = new Window(now));
        }

        while (clock.GetElapsedTime(_windows.Peek().Began, now) > Windows * _window)
        {
            _windows.Dequeue();
        }

        return _current;
    }

    /// <summary>Drops the windows older than a minute.</summary>
    private void DropOldWindows() => At(clock.GetTimestamp());

    private sealed class Window(long began)
    {
        public long Began => began;

        public Dictionary<string, Client> Clients { get; } = new(StringComparer.Ordinal);

        public Dictionary<string, Method> Methods { get; } = new(StringComparer.Ordinal);
    }

    private sealed class Client(IPEndPoint? remote, string? user, string agent)
    {
        public Client(Client known)
            : this(null, known.User, known.Agent) => Address = known.Address;

        public IPAddress? Address { get; } = remote?.Address;

        public string? User { get; set; } = user;

        public string Agent => agent;

        public long Calls { get; set; }

        public long Writes { get; set; }

        public long Reads { get; set; }
    }

    private sealed class Method
    {
        public long Calls { get; set; }

        public long[] Times { get; } = new long[CallSamples.Times];
    }
}
