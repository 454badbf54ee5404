namespace Kv.Actors.Overload;

/// <summary>Orders the waiting requests. It has no clock and no lock, and all operations but <see cref="FindLoudest"/> are O(1).</summary>
/// <remarks>
/// Half of the work starts in the order of arrival, and half goes to the clients in turn. The turns keep a quiet client's wait short. The other half
/// keeps a connection with many callers, such as an API server's, from getting only one caller's share. One client's requests of one size keep their order.
/// <code>
///  arrival   a1 a2 a3 a4 a5 b1
///  start     a1 a2 b1 a3 a4 a5        a1, b1 and a4 in their client's turn; the others as the oldest
/// </code>
/// </remarks>
internal sealed class FairQueue
{
    private readonly Lane _small = new(), _large = new();
    private long _sequence;
    private TimeSpan _lead;                                    // the work started in turns, minus that started by age

    public int Count => _small.ByAge.Count + _large.ByAge.Count;

    /// <summary>The request that has waited longest; null if there is none.</summary>
    public Waiter? Oldest => Earlier(_small.ByAge.First?.Value, _large.ByAge.First?.Value)?.Waiter;

    /// <summary>The number of clients with waiting requests. One with both sizes counts twice.</summary>
    public int Clients => _small.Flows.Count + _large.Flows.Count;

    private bool IsTurnNext => _lead <= TimeSpan.Zero;

    /// <summary>Returns the number of a client's waiting requests.</summary>
    public int CountOf(object client) => _small.CountOf(client) + _large.CountOf(client);

    /// <param name="isQuiet">Whether its client gets the next turn, unless it already has several requests waiting.</param>
    public void Add(Waiter waiter, bool isQuiet = false)
    {
        var lane = LaneOf(waiter);
        if (!lane.Flows.TryGetValue(waiter.Client, out var flow))
        {
            flow = new Flow { Sequence = _sequence++ };
            lane.Flows.Add(waiter.Client, flow);
            lane.Turns.AddLast(flow.Turn);
        }

        if (isQuiet && flow.Waiting.Count <= 1)
        {
            flow.Sequence = -1;
            lane.Turns.Remove(flow.Turn);
            lane.Turns.AddFirst(flow.Turn);
        }

        var place = new Place(waiter, flow) { Sequence = _sequence++ };
        waiter.Place = place;
        lane.ByAge.AddLast(place.ByAge);
        flow.Waiting.AddLast(place.InFlow);
    }

    /// <summary>Finds the request that starts next; null if none of the allowed sizes waits.</summary>
    public Waiter? Peek(bool allowsLarge)
    {
        if (IsTurnNext)
        {
            var largeFlow = allowsLarge ? _large.Turns.First?.Value : null;
            return Earlier(_small.Turns.First?.Value, largeFlow)?.Waiting.First!.Value;
        }

        var large = allowsLarge ? _large.ByAge.First?.Value : null;
        return Earlier(_small.ByAge.First?.Value, large)?.Waiter;
    }

    /// <summary>Removes the request that <see cref="Peek"/> has returned, because it starts.</summary>
    public void Start(Waiter waiter)
    {
        if (IsTurnNext)
        {
            var flow = waiter.Place!.Flow;
            var turns = LaneOf(waiter).Turns;
            turns.Remove(flow.Turn);
            turns.AddLast(flow.Turn);
            flow.Sequence = _sequence++;
            _lead += waiter.Weight;
        }
        else
        {
            _lead -= waiter.Weight;
        }

        Remove(waiter);
    }

    /// <summary>Removes a waiting request, without using up its client's turn.</summary>
    public void Remove(Waiter waiter)
    {
        var lane = LaneOf(waiter);
        var place = waiter.Place!;
        waiter.Place = null;
        lane.ByAge.Remove(place.ByAge);
        place.Flow.Waiting.Remove(place.InFlow);
        if (place.Flow.Waiting.Count == 0)
        {
            lane.Turns.Remove(place.Flow.Turn);
            lane.Flows.Remove(waiter.Client);
        }
    }

    /// <summary>Finds a request of the client that has the most waiting; null if none waits. O(clients).</summary>
    public Waiter? FindLoudest() => _small.Turns.Concat(_large.Turns).MaxBy(static flow => flow.Waiting.Count)?.Waiting.First!.Value;

    private static T? Earlier<T>(T? first, T? second)
        where T : Sequenced => first is null || second?.Sequence < first.Sequence ? second : first;

    private Lane LaneOf(Waiter waiter) => waiter.IsLarge ? _large : _small;

    /// <summary>An item whose order can be compared between the small and the large requests.</summary>
    internal abstract class Sequenced
    {
        public long Sequence { get; set; }
    }

    /// <summary>The entries of one request in the lists.</summary>
    internal sealed class Place(Waiter waiter, Flow flow) : Sequenced
    {
        public Waiter Waiter => waiter;

        public Flow Flow => flow;

        public LinkedListNode<Place> ByAge => field ??= new LinkedListNode<Place>(this);

        public LinkedListNode<Waiter> InFlow { get; } = new(waiter);
    }

    /// <summary>One client's requests of one size.</summary>
    internal sealed class Flow : Sequenced
    {
        public LinkedList<Waiter> Waiting { get; } = [];

        public LinkedListNode<Flow> Turn => field ??= new LinkedListNode<Flow>(this);
    }

    /// <summary>The requests of one size.</summary>
    private sealed class Lane
    {
        public LinkedList<Place> ByAge { get; } = [];

        public LinkedList<Flow> Turns { get; } = [];

        public Dictionary<object, Flow> Flows { get; } = [];

        public int CountOf(object client) => Flows.GetValueOrDefault(client)?.Waiting.Count ?? 0;
    }
}
