namespace Kv.Gateway.Services;

/// <summary>Limits the unanswered renewals of all keep-alive streams of a member. Thread-safe.</summary>
/// <param name="running">The number that may run beyond the first of each stream.</param>
internal sealed class RenewalPlaces(int running)
{
    public Pool Running { get; } = new(running);

    /// <summary>A parked renewal takes little memory, and shares its call to the leader.</summary>
    public Pool Parked { get; } = new(40_000);

    internal sealed class Pool(int limit)
    {
        private int _free = limit;

        /// <summary>Takes a place, if the stream leaves as many free as it has. So a client that does not read cannot take them all.</summary>
        public bool TryTake(int taken)
        {
            if (Interlocked.Decrement(ref _free) >= taken)
            {
                return true;
            }

            Release();
            return false;
        }

        public void Release() => Interlocked.Increment(ref _free);
    }
}
