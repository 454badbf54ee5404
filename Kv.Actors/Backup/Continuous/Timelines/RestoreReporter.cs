namespace Kv.Actors.ContinuousBackups;

/// <summary>The clock of a restore, and the receivers of its reports. They are called on any thread.</summary>
/// <param name="Waiting">Receives a sentence about an outage of the store.</param>
/// <param name="Progress">Receives a sentence about the download.</param>
internal sealed record RestoreReporter(TimeProvider Clock, Action<string> Waiting, Action<string> Progress);
