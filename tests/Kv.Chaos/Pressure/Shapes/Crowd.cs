namespace Kv.Chaos.Pressure.Shapes;

/// <summary>The behaviour of a client in its calls.</summary>
internal enum Manner
{
    /// <summary>It reads each response, and then calls again.</summary>
    Polite,

    /// <summary>It reads one response, and then only keeps its connection.</summary>
    Idle,

    /// <summary>It does not read its responses.</summary>
    StopsReading,

    /// <summary>It sends half of a request.</summary>
    StopsSending,

    /// <summary>It cancels each call after 50 ms, and calls again.</summary>
    Impatient,
}

/// <summary>The clients that send a shape. Each has its own address, and they are spread over the members.</summary>
/// <param name="CallsEach">The calls that one client has open at a time.</param>
internal sealed record Crowd(int Clients, int CallsEach, Manner Manner)
{
    /// <summary>These bound the memory of the harness itself.</summary>
    private const int MaxCalls = 6000, MaxRequestBytes = 600_000_000;

    /// <param name="requestBytes">The size of one call's requests.</param>
    public static Crowd Draw(Random random, long requestBytes)
    {
        var manner = random.OneOf(Manner.Polite, Manner.Polite, Manner.Polite, Manner.Polite, Manner.Polite, Manner.Polite, Manner.Idle,
            Manner.StopsReading, Manner.StopsReading, Manner.StopsSending, Manner.Impatient);
        var maxCalls = (int)Math.Clamp(MaxRequestBytes / (requestBytes + 1), 1, MaxCalls);
        var wanted = manner == Manner.Idle ? MaxCalls : random.OneOf(1, 4, 12, 100, 100, 1000, MaxCalls);
        var clients = Math.Min(wanted, maxCalls);
        var callsEach = Math.Min(random.OneOf(1, 1, 32, 250), maxCalls / clients);
        return new Crowd(clients, callsEach, manner);
    }

    public override string ToString() => $"{Clients} × {CallsEach} {Manner}";
}
