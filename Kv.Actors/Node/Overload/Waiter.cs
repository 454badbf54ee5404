using Kv.Actors.Model;

namespace Kv.Actors.Overload;

/// <summary>A request in an <see cref="AdmissionQueue"/>.</summary>
/// <param name="client">The connection, or the machine if the protocol has a connection for each request. Equal objects share their turns.</param>
/// <param name="weight">Its estimated work.</param>
/// <param name="aborted">Cancelled when the caller has gone.</param>
internal abstract class Waiter(object client, TimeSpan weight, bool isLarge, CallTime time, CancellationToken aborted)
{
    public object Client => client;

    public TimeSpan Weight => weight;

    /// <summary>Whether it also needs room for its bytes. Small requests pass large ones that have none.</summary>
    public bool IsLarge => isLarge;

    public CallTime Time => time;

    public CancellationToken Aborted => aborted;

    /// <summary>Identifies the client for an operator. It is valid only while the request waits.</summary>
    public abstract string ClientName { get; }

    /// <summary>The time at which it was queued.</summary>
    public MonotonicTime Queued { get; set; }

    public CancellationTokenRegistration Abort { get; set; }

    /// <summary>Its place in the <see cref="FairQueue"/>; null when it is not in it.</summary>
    public FairQueue.Place? Place { get; set; }

    public TimeSpan AgeAt(MonotonicTime now) => time.Age + now.Since(Queued);

    /// <summary>Whether an answer would no longer reach the caller in time.</summary>
    public bool IsLateAt(MonotonicTime now) => aborted.IsCancellationRequested || AgeAt(now) >= time.Timeout;

    /// <summary>Ends the wait. It is called once, and must not throw. A request that starts takes its room before this returns.</summary>
    public abstract void Resume(WaitResult result);
}
