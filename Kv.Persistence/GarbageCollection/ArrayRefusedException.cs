namespace Kv.Persistence.GarbageCollection;

/// <summary>The heap has no room for one large array, or for the result of a function that only allocates.</summary>
/// <remarks>
/// Only <see cref="LargeArrays"/> throws it, and its callers allocate before they change anything. So a member can continue after it, unlike after any other
/// <see cref="OutOfMemoryException"/>, which can interrupt any code.
/// </remarks>
internal sealed class ArrayRefusedException() : OutOfMemoryException("Insufficient memory for a large array.");
