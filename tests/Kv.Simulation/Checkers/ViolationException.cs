namespace Kv.Simulation;

/// <summary>Reports a violation that a checker of the simulation has found.</summary>
public sealed class ViolationException : Exception
{
    /// <summary>Without a reason.</summary>
    public ViolationException()
    {
    }

    /// <summary>With the violation.</summary>
    public ViolationException(string message)
        : base(message)
    {
    }

    /// <summary>Creates the exception from a violation and the exception that revealed it.</summary>
    public ViolationException(string message, Exception inner)
        : base(message, inner)
    {
    }
}
